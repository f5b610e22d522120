
// ---- one run in the laboratory ----
//
// Each gets a worker of its own (worker.js), so ending the worker stops the run and frees its memory.

const site = new URL(".", document.currentScript.src);
let loading = null;

async function loadLaboratory() {
  await new Promise((onload, failed) => {
    const onerror = () => failed(new Error("the file laboratory.js of this site is missing"));
    document.head.append(make("script", { src: new URL("laboratory.js", site), onload, onerror }));
  });
  const { worker, binary } = lockstepLaboratory;
  const module = await WebAssembly.compile(await (await unpack(bytesOf(binary), "gzip", Infinity)).arrayBuffer());
  return { module, script: URL.createObjectURL(new Blob([`(${worker})()`], { type: "text/javascript" })) };
}

// The worker's answer, or one with a `failure`. Aborting the signal ends the run. `progressed` is called with a text.
async function runInWorker(job, signal, progressed) {
  let worker;
  const stopped = new Promise((resolve) => (signal.onabort = () => resolve({ failure: "The run was stopped." })));
  const answered = async () => {
    const { module, script } = await (loading ??= loadLaboratory());
    if (signal.aborted) return stopped;
    worker = new Worker(script);
    worker.postMessage({ ...job, module });
    return new Promise((resolve, reject) => {
      worker.onmessage = ({ data }) => ("progress" in data ? signal.aborted || progressed(data.progress) : resolve(data));
      worker.onerror = worker.onmessageerror = (event) => reject(new Error(event.message ?? "its worker failed"));
    });
  };
  try {
    return await Promise.race([stopped, answered()]);
  } catch (error) {
    loading = null;
    return { failure: `The laboratory cannot run in this browser: ${error.message}.` };
  } finally {
    worker?.terminate();
  }
}
