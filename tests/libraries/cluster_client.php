<?php
// phpredis' cluster client, driven by tests/cluster_clients_test.py. usage: cluster_client.php PREFIX HOST:PORT...
// It keeps the first client that connects, unless the line is "renew".

// keys() ends the process if it cannot send to a master. ping() only throws, and connects again where it can.
function count_keys(RedisCluster $client, string $pattern): int {
    foreach ($client->_masters() as $master)
        if (!@$client->ping($master))
            throw new Exception("no reply from $master[0]");
    return count($client->keys($pattern));
}

$prefix = $argv[1];
$connect = fn() => new RedisCluster(null, array_slice($argv, 2), 1, 3);
$client = null;
while (($line = fgets(STDIN)) !== false) {
    try {
        if ($client === null || $line === "renew\n")
            $client = $connect();
        if ($line === "count\n")
            echo count_keys($client, "$prefix:*"), "\n";
        else
            echo array_sum(array_map(fn($i) => (int)@$client->set("$prefix:$i", $i), range(0, 19))), "\n";
    } catch (Exception $error) {
        echo "error ", $error->getMessage(), "\n";
    }
}
