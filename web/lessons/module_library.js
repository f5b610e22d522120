// The functions of lab/browser/host.h, as a library for Emscripten's linker. `Module.host` comes from worker.js.
mergeInto(LibraryManager.library, {
  host_memory_max: function () {
    return Module.host.memoryMax;
  },

  host_lacks: function (what) {
    Module.host.lacks(UTF8ToString(what));
  },

  host_spawn__deps: ["$FS"],
  host_spawn: function (argv, input, output, plot) {
    var words = [];
    for (var at = (argv >> 2) + 1; HEAPU32[at] !== 0; at++) words.push(UTF8ToString(HEAPU32[at]));
    var stream = FS.getStream(input);
    var bytes = new Uint8Array(stream.node.usedBytes);
    FS.read(stream, bytes, 0, bytes.length, 0);
    var child = Module.host.spawn(words, bytes, plot >= 0);
    FS.write(FS.getStream(output), child.output, 0, child.output.length);
    if (child.plot) FS.write(FS.getStream(plot), child.plot, 0, child.plot.length);
    return child.status;
  },
});
