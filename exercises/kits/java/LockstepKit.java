import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A kit for nodes that speak Maelstrom's protocol: messages, timers, random numbers and stable storage.
 *
 * <p>Under `lockstep sim --bin` the laboratory provides all of them, so the program runs in virtual time and a seed
 * repeats its run. Anywhere else it runs in real time, and its storage is only memory. JSON arrives as Map, List, String,
 * Long, Double, Boolean and null.
 */
@SuppressWarnings("unchecked")
public abstract class LockstepKit {
    private static final boolean VIRTUAL = System.getenv("LOCKSTEP_KIT") != null;
    private static final Pattern TOKEN = Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|[\\[\\]{}]|[-+.\\w]+");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(u....|.)");

    /** Such as "n1". */
    protected String id;
    protected List<String> nodes;
    private final PrintStream output = System.out;
    private final StringBuilder lines = new StringBuilder();
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    private final Map<String, Future<?>> timers = new HashMap<>();
    private final Map<String, String> stored = new HashMap<>();
    private final Random dice = new Random();
    private long now;

    /** The node starts, or restarts after a crash. */
    protected abstract void onStart();

    protected abstract void onTimer(String name);

    protected abstract void onMessage(String sender, Map<String, Object> body);

    protected void send(String dest, Map<String, ?> body) {
        lines.append(write(Map.of("src", id, "dest", dest, "body", body))).append('\n');
    }

    protected void reply(String dest, Map<String, ?> request, Map<String, ?> body) {
        Map<String, Object> whole = new HashMap<>(body);
        if (request.containsKey("msg_id")) whole.put("in_reply_to", request.get("msg_id"));
        send(dest, whole);
    }

    /** onTimer is called once, after that time. Setting a timer again moves it. */
    protected void setTimer(String name, long milliseconds) {
        if (VIRTUAL) {
            call("timer", name, milliseconds);
            return;
        }
        cancelTimer(name);
        timers.put(name, thread.schedule(() -> step(Map.of("timer", name)), milliseconds, TimeUnit.MILLISECONDS));
    }

    protected void cancelTimer(String name) {
        if (timers.containsKey(name)) timers.remove(name).cancel(false);
        call("timer", name, null);
    }

    /** In milliseconds. */
    protected long now() {
        return now;
    }

    /** From 0 to count - 1. */
    protected int random(int count) {
        return dice.nextInt(count);
    }

    /** Keeps a copy that survives a crash. It goes through JSON. Null deletes. */
    protected void store(String key, Object value) {
        stored.put(key, write(value));
        call("store", key, value);
    }

    protected <T> T load(String key, T otherwise) {
        Object value = read(stored.getOrDefault(key, "null"));
        return value != null ? (T) value : otherwise;
    }

    /** A remark for traces and pictures. */
    protected void note(String text) {
        call("note", text);
    }

    /** Handles messages until the input ends. What the node prints goes to its log. */
    public void run() throws IOException {
        System.setOut(System.err);
        if (VIRTUAL) output.println("[\"kit\"]");
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            var step = (Map<String, Object>) read(line);
            if (VIRTUAL) step(step);
            else thread.execute(() -> step(step));
        }
        System.exit(0);
    }

    private void call(Object... words) {
        if (VIRTUAL) lines.append(write(java.util.Arrays.asList(words))).append('\n');
    }

    private void step(Map<String, Object> step) {
        var body = (Map<String, Object>) step.get("body");
        now = VIRTUAL ? (Long) step.get("now") : System.nanoTime() / 1000000;
        try {
            if (body == null) {
                onTimer((String) step.get("timer"));
            } else if ("init".equals(body.get("type"))) {
                id = (String) body.get("node_id");
                nodes = (List<String>) body.get("node_ids");
                if (VIRTUAL) dice.setSeed((Long) step.get("seed"));
                if (VIRTUAL) ((Map<String, ?>) step.get("stored")).forEach((key, value) -> stored.put(key, write(value)));
                reply((String) step.get("src"), body, Map.of("type", "init_ok"));
                onStart();
            } else {
                onMessage((String) step.get("src"), body);
            }
        } catch (RuntimeException | Error failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        call("done");
        output.print(lines);
        output.flush();
        lines.setLength(0);
    }

    /** A map's keys are sorted, since the order of Map.of differs from process to process. */
    private static String write(Object value) {
        if (value == null || value instanceof Number || value instanceof Boolean) return String.valueOf(value);
        var text = value instanceof Map ? new StringJoiner(",", "{", "}") : new StringJoiner(",", "[", "]");
        if (value instanceof Map<?, ?> map) {
            new TreeMap<>(map).forEach((key, each) -> text.add(write(key.toString()) + ":" + write(each)));
        } else if (value instanceof Collection<?> list) {
            list.forEach(each -> text.add(write(each)));
        } else {
            var quoted = new StringBuilder("\"");
            for (char each : ((String) value).toCharArray())
                quoted.append(each < ' ' || each > '~' || each == '"' || each == '\\' ? "\\u%04x".formatted((int) each) : each);
            return quoted + "\"";
        }
        return text.toString();
    }

    private static Object read(String text) {
        Matcher tokens = TOKEN.matcher(text);
        tokens.find();
        return read(tokens);
    }

    /** The JSON is known to be right, so commas and colons are skipped. */
    private static Object read(Matcher tokens) {
        String token = tokens.group();
        if (token.equals("[") || token.equals("{")) {
            List<Object> list = new ArrayList<>();
            while (tokens.find() && !"]}".contains(tokens.group())) list.add(read(tokens));
            Map<String, Object> map = new TreeMap<>();
            for (int at = 0; token.equals("{") && at < list.size(); at += 2) map.put((String) list.get(at), list.get(at + 1));
            return token.equals("{") ? map : list;
        }
        if (token.startsWith("\""))
            return ESCAPE.matcher(token.substring(1, token.length() - 1)).replaceAll(escape -> Matcher.quoteReplacement(
                String.valueOf(escape.group(1).length() > 1 ? (char) Integer.parseInt(escape.group(1).substring(1), 16)
                                                            : "\b\f\n\r\t\"\\/".charAt("bfnrt\"\\/".indexOf(escape.group(1))))));
        return switch (token) {
            case "null" -> null;
            case "true", "false" -> token.equals("true");
            default -> token.matches("-?\\d+") ? (Object) Long.valueOf(token) : (Object) Double.valueOf(token);
        };
    }
}
