import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * A set that only grows, and survives crashes and partitions: a node stores it, and keeps telling it to others.
 *
 * <pre>
 * javac Node.java LockstepKit.java
 * lockstep sim --bin java --workload g-set --nemesis partition,kill,loss --nemesis-interval 1 -- Node
 * </pre>
 */
public class Node extends LockstepKit {
    private final Set<Object> elements = new TreeSet<>();

    @Override
    protected void onStart() {
        elements.addAll(load("elements", List.of()));
        setTimer("gossip", 100);
    }

    @Override
    protected void onTimer(String name) {
        send(nodes.get(random(nodes.size())), Map.of("type", "gossip", "elements", elements));
        setTimer("gossip", 100);
    }

    @Override
    protected void onMessage(String sender, Map<String, Object> body) {
        switch ((String) body.get("type")) {
            case "add" -> {
                elements.add(body.get("element"));
                store("elements", elements);
                reply(sender, body, Map.of("type", "add_ok"));
            }
            case "read" -> reply(sender, body, Map.of("type", "read_ok", "value", elements));
            default -> elements.addAll((Collection<?>) body.get("elements"));
        }
    }

    public static void main(String[] arguments) throws IOException {
        new Node().run();
    }
}
