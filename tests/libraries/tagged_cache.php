<?php
// Symfony's tag-aware cache, with one adapter at each node. tests/libraries_test.py runs it.
// usage: php tagged_cache.php PORT PORT PORT     prints the pages that are still cached after each step
require 'Symfony/Component/Cache/autoload.php';

use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

[$writer, $dropper, $reader] = array_map(
    fn ($port) => new RedisTagAwareAdapter(RedisAdapter::createConnection("redis://127.0.0.1:$port"), 'app'),
    array_slice($argv, 1));
$pages = range(0, 11);
$show = fn () => print(implode(' ', array_filter($pages, fn ($page) => $reader->getItem("page$page")->isHit())) . "\n");

foreach ($pages as $page) {
    $writer->get("page$page", fn ($item) => $item->tag(['a' . $page % 2, 'b' . $page % 3])->getKey());
}
$show();
$dropper->invalidateTags(['a0', 'b0']) or exit(1);
$show();
$dropper->delete('page5') or exit(1);
$show();
$dropper->clear() or exit(1);
$show();
