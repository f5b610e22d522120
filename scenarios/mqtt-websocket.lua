-- MQTT's packets may travel in the frames of a WebSocket (RFC 6455), on the same port. Such a client sees the same
-- broker as any other, also after its leader has died.
scenario "MQTT through a WebSocket"
chapter "messaging"
picture { hide = "messages" }

group { protocol = "raft", service = "kv+groups", fronts = "mqtt" }
wait "S1 leads"
wait "3s"
ask("S2", "mqtt/tcp WEBSOCKET RETAIN lamp on"):answers "OK"
ask("S3", "mqtt/tcp RECEIVE lamp"):answers "on"
crash "S1"
wait "5s"
expect "any leads with term>1"
ask("S3", "mqtt/tcp RETAIN lamp off"):answers "OK"
ask("S2", "mqtt/tcp WEBSOCKET RECEIVE lamp"):answers "off"
