<?php
// Laravel's Redis queue, for bench/cost/shards/jobs.py. usage: php laravel.php PORT
// For each line "QUEUE COUNT", it pushes a job and finishes one, so many times, and then prints "done".
require 'Illuminate/Container/autoload.php';
require 'Illuminate/Queue/autoload.php';
require 'Illuminate/Redis/autoload.php';

$container = new Illuminate\Container\Container();
$servers = ['default' => ['host' => '127.0.0.1', 'port' => $argv[1]]];
$queue = new Illuminate\Queue\RedisQueue(new Illuminate\Redis\RedisManager($container, 'phpredis', $servers));
$queue->setContainer($container);

while ([$name, $count] = fscanf(STDIN, '%s %d')) {
    for (; $count > 0; $count--) {
        $queue->pushRaw(json_encode(['id' => uniqid(), 'attempts' => 0, 'data' => str_repeat('x', 500)]), $name);
        $queue->pop($name)->delete();
    }
    echo "done\n";
}
