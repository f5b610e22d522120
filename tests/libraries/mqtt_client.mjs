// usage: node mqtt_client.mjs NAME VERSION PORT...
// A client of src/front/mqtt/mqtt_failover_test.py with a lasting session, which turns to the next node when it loses one.
// It publishes each line of its input to n/2/NAME, and prints topic and payload of all that it gets.
import { createInterface } from "node:readline";
import mqtt from "mqtt";

const [name, version, ...ports] = process.argv.slice(2);
const client = mqtt.connect({
  servers: ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })),
  clientId: name,
  clean: false,
  protocolVersion: Number(version),
  properties: { sessionExpiryInterval: 600 },
  reconnectPeriod: 50,
  reconnectOnConnackError: true,
});
client.on("error", () => {});
client.on("message", (topic, payload) => console.log(`${topic} ${payload}`));
client.subscribe("n/#", { qos: 2 });
createInterface({ input: process.stdin }).on("line", (line) => client.publish(`n/2/${name}`, line, { qos: 2 }));
