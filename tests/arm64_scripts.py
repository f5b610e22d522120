"""Scripts whose results C leaves to the processor or the compiler, for arm64_test.py.

Each answers with a list of lines, one for each case. A number is shown with all its bits, and an error with its text.
The last line has the steps and the memory that the script took, and an address.
"""

PRELUDE = r"""
local function byte(hex) return string.char(tonumber(hex, 16)) end
local function bits(hex) return (struct.unpack('>d', (hex:gsub('..', byte)))) end
local edges = {0, bits'8000000000000000', 1, -1, 2, -2, 3, 0.5, -0.5, 0.1, -2.75, 255, -129, 709.9, -745.2, 1e22,
  1e308, -1e308, 5e-324, 2147483647, 2147483648, -2147483649, 4294967297, 123456789012345678, 2^63, -2^63,
  2^63 + 4096, 2^64, 1/0, -1/0, bits'7ff8000000000000', bits'fff8000000000000', bits'7ff8000012345678',
  bits'fff0000087654321', bits'7ff4000000000001', '7', '-nan', 'nan', '0x10', 'x'}
local lines = {}
math.randomseed(1)
local function show(ok, ...)
  local words = {}
  for i = 1, select('#', ...) do
    local value = select(i, ...)
    words[i] = type(value) == 'number' and bit.tohex(struct.unpack('>i', struct.pack('>d', value)), 8) ..
      bit.tohex(struct.unpack('>i', struct.pack('>d', value), 5), 8) or tostring(value)
  end
  return table.concat(words, ' ')
end
local function try(f, ...) lines[#lines + 1] = show(true, ...) .. ' -> ' .. show(pcall(f, ...)) end
"""
END = "\ntry(os.clock) try(collectgarbage, 'count') try(tostring, lines) return lines"

FUNCTIONS = "abs acos asin atan ceil cos cosh deg exp floor frexp log log10 modf rad sin sinh sqrt tan tanh".split()
FORMATS = "%d %i %5.3d %u %x %X %o %c %e %.17g %g %f %.99f %+010.2f %s %q".split()
PACKED = "b B h H i I l L i3 i16 f d".split()

# Expressions of the edge cases a and b.
OF_ONE = [f"math.{name}(a)" for name in FUNCTIONS] + [f"string.format('{form}', a)" for form in FORMATS] + [
    f"struct.pack('{form}', a), struct.unpack('{form}', struct.pack('{form}', a))" for form in PACKED] + [
    "-a", "a .. ''", "tostring(a)", "tonumber(a)", "tonumber(a, 16)", "tonumber('11', a)", "tonumber(tostring(a))",
    "a + 1, 1 + a, a * 2, 2 * a, a - 1, 1 - a, a / 0, 0 / a, a % 1, 1 % a, a ^ 2, 2 ^ a",
    "bit.tobit(a), bit.bnot(a), bit.bswap(a), bit.tohex(a), bit.tohex(1, a)",
    "cjson.encode(a)", "cjson.encode({[a] = 1})", "cjson.encode({1, [a] = 2})", "cjson.decode(tostring(a))",
    "cjson.encode_invalid_numbers(true), cjson.encode({a})", "cjson.encode_number_precision(a), cjson.encode(1 / 3)",
    "cmsgpack.pack(a), cmsgpack.unpack(cmsgpack.pack(a))", "cmsgpack.pack({[a] = 1})", "cmsgpack.unpack_one('abc', a)",
    "('abc'):sub(a), ('abc'):sub(1, a), ('abc'):byte(a), ('abc'):find('c', a), ('aaa'):gsub('a', 'b', a)",
    "string.char(a)", "#string.rep('', a % 1000)", "select(a, 1, 2, 3)", "unpack({1, 2, 3}, a, 2)",
    "table.concat({1, 2, 3}, ',', a)", "table.remove({1, 2, 3}, a)", "table.maxn({[a] = 1})", "next({1, [a] = 2}, a)",
    "({1, 2, 3})[a]", "math.randomseed(a), math.random(), math.random(1000)", "math.random(a)", "error('at', a)",
    "(function() for i = a, 1e308, 1e308 do return i end end)()", "redis.call('echo', a)",
    "struct.unpack('f', struct.pack('>d', a):sub(1, 4):reverse())",
]
OF_TWO = [f"a {operator} b" for operator in "+ - * / % ^ < <= ==".split()] + [
    f"math.{name}(a, b)" for name in "atan2 fmod ldexp max min pow random".split()] + [
    "bit.band(a, b), bit.bxor(a, b), bit.lshift(a, b), bit.arshift(a, b), bit.ror(a, b)"]

# Of the byte c.
OF_BYTES = [
    "c:upper(), c:lower(), c:byte(), ('%q'):format(c), c < 'a', c:match('%a'), c:match('[%c%p]'), c:find('[a-\\200]')",
    "('%' .. c):format(1)", "cjson.encode(c), cjson.decode(cjson.encode(c))", "cjson.decode(c)",
    "cjson.decode('\"\\\\' .. c .. '\"')", "cjson.decode('\"\\\\u00' .. c .. c .. '\"')",
    "tonumber(c), tonumber(c, 36), tonumber('1' .. c)",
    "loadstring(c)", "loadstring('return \"\\\\' .. c .. '\"')()", "struct.pack(c, 1)",
    "cmsgpack.unpack(c .. '\\255\\248\\0\\0\\0\\0\\0\\1')", "('a'):gsub('a', '%' .. c)",
]

OTHERS = [
    # A fused multiply-add would round these remainders differently.
    "local x = 1 for i = 1, 300 do x = (x * 1103515245 + 12345) % 2147483647 try(tonumber, x) end",
    "for i = 1, 300 do try(function(a) return a % 0.1, tostring(a) % '0.7' end, i * 1.1) end",
    "for i = 1, 100 do try(loadstring('return ' .. i .. '.3 % 0.1, 1e' .. i .. ' % 7, 0 / 0, 1e999 - 1e999')) end",
    # The compiler chooses the order in which a call's arguments are evaluated.
    "for _, name in ipairs{'atan2', 'fmod', 'ldexp', 'pow'} do try(math[name]) try(math[name], {}, 'x') end",
    "for _, text in ipairs{'f(\\n1', 'a = {\\n1', 'a = (\\n1', 'do\\n'} do try(loadstring, text) try(tostring, {}) end",
    "local t = {} for i = 1, 300 do t[i * 0.37], t[{}], t['k' .. i], t[-i * 2^40] = i, i, i, i end "
    "for k, v in pairs(t) do try(tostring, k, v) end",
    "local t = {} for i = 1, 500 do t[i] = math.random() end table.sort(t) try(cjson.encode, t) try(cmsgpack.pack, t)",
    "local function deep(n) return 1 + deep(n + 1) end try(deep, 1)",
    "local function deep() return (('a'):gsub('a', deep)) end try(deep)",
] + [f"for i = 1, 300 do try(math.{name}, (math.random() - 0.5) * 2 ^ math.random(-8, {top})) end"
     for name in FUNCTIONS for top in (8, 1000)] + [
    f"for i = 1, 300 do try(math.{name}, math.random() * 100, math.random() * 20 - 10) end"
    for name in ("atan2", "fmod", "pow")]


def scripts():
    """Pairs of a name and a source."""
    loops = [(OF_ONE, "for _, a in ipairs(edges) do try(f, a) end"),
             (OF_TWO, "for _, a in ipairs(edges) do for _, b in ipairs(edges) do try(f, a, b) end end"),
             (OF_BYTES, "for i = 0, 255 do try(f, string.char(i)) end")]
    for expressions, loop in loops:
        for expression in expressions:
            yield expression, f"{PRELUDE}local function f(a, b) local c = a return {expression} end {loop}{END}"
    for text in OTHERS:
        yield text, PRELUDE + text + END
