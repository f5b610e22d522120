<?php
// phpredis' cluster client, driven by tests/cluster_clients_test.py. usage: cluster_client.php PREFIX HOST:PORT...
// It keeps the first client that connects, unless the line is "renew".
$prefix = $argv[1];
$connect = fn() => new RedisCluster(null, array_slice($argv, 2), 1, 3);
$client = null;
while (($line = fgets(STDIN)) !== false) {
    try {
        if ($client === null || $line === "renew\n")
            $client = $connect();
        if ($line === "count\n")
            echo count($client->keys("$prefix:*")), "\n";
        else
            echo array_sum(array_map(fn($i) => (int)@$client->set("$prefix:$i", $i), range(0, 19))), "\n";
    } catch (Exception $error) {
        echo "error ", $error->getMessage(), "\n";
    }
}
