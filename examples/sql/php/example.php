<?php
// Charges an order once, with PDO. See ../README.md.

declare(strict_types=1);

/** @return array{status: int, headers: string, body: string} the response to send */
function checkout(PDO $db, string $user, string $key, string $orderId): array
{
    $request = json_encode(['order_id' => $orderId], JSON_THROW_ON_ERROR);
    $start = "CALL guard.start(?, ?, 'POST /charges', ?, ?, p_note => ?)";
    $claim = fetchRow($db, $start, $user, $key, $request, bin2hex(random_bytes(16)), $request);
    if ($claim['ticket'] === null) {
        return $claim;
    }
    $charge = callProvider($orderId, $claim['downstream_key']);
    // One statement is one transaction, so the order and the response commit together.
    $finish = 'WITH placed AS (INSERT INTO orders VALUES (?, ?)) SELECT * FROM guard.finish(?, 201, ?)';
    return fetchRow($db, $finish, $orderId, $charge, $claim['ticket'], $charge);
}

function fetchRow(PDO $db, string $sql, string ...$values): array
{
    $statement = $db->prepare($sql);
    $statement->execute($values);
    return $statement->fetch(PDO::FETCH_ASSOC);
}

function callProvider(string $orderId, string $key): string
{
    $url = getenv('PROVIDER') . '/charges?' . http_build_query(['order' => $orderId, 'key' => $key]);
    $context = stream_context_create(['http' => ['method' => 'POST', 'timeout' => (float) (getenv('TIMEOUT') ?: 30)]]);
    return trim(file_get_contents($url, context: $context) ?: throw new RuntimeException('the provider call failed'));
}

$db = new PDO('pgsql:');
for ($i = 0; $i < 2; $i++) {
    $response = checkout($db, 'user-17', getenv('KEY'), getenv('ORDER'));
    echo "{$response['status']} {$response['body']}\n";
}
