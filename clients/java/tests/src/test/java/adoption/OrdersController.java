package adoption;

import io.github.payonce.guard.Claim;
import io.github.payonce.spring.GuardTemplate;
import io.github.payonce.spring.Idempotent;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

/**
 * Routes that add an order. The item's name selects what happens next: "decline" responds 402, "release" releases the
 * key, and "throw" throws an exception.
 */
@RestController
class OrdersController {
    /** This is the default, but the tests with Hibernate's multi-tenancy must name it. */
    private static final String USER = "remoteUser";
    private static final String TENANT_AND_USER = "{@tenants.current(), remoteUser}";

    private final Orders orders;
    private final GuardTemplate guard;

    OrdersController(Orders orders, GuardTemplate guard) {
        this.orders = orders;
        this.guard = guard;
    }

    record Order(String item, String note) { }

    @PostMapping("/orders")
    @Idempotent(scope = USER, transaction = true)
    public ResponseEntity<String> create(@RequestBody Order order, Claim claim) {
        orders.add(order.item());
        if (order.item().equals("throw")) {
            throw new ResponseStatusException(HttpStatus.BAD_GATEWAY);
        }
        if (order.item().equals("release")) {
            claim.release();
        }
        return ResponseEntity.status(order.item().equals("decline") ? 402 : 201).body(Tenant.find() + " " + claim.key + " " + claim.downstreamKey);
    }

    @PostMapping("/orders/durable")
    @Idempotent(scope = USER, transaction = true, durableClaim = true)
    public ResponseEntity<String> createDurably(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/orders/recovering")
    @Idempotent(scope = USER, transaction = true, recovers = true)
    public ResponseEntity<String> createOrRecover(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/charges")
    @Idempotent(scope = USER)
    public ResponseEntity<String> charge(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/tenant/orders")
    @Idempotent(scope = TENANT_AND_USER, transaction = true)
    public ResponseEntity<String> createForTenant(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/tenant/orders/durable")
    @Idempotent(scope = TENANT_AND_USER, transaction = true, durableClaim = true)
    public ResponseEntity<String> createDurablyForTenant(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/tenant/charges")
    @Idempotent(scope = TENANT_AND_USER)
    public ResponseEntity<String> chargeForTenant(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/json/orders")
    @Idempotent(scope = USER, fingerprint = "json", transaction = true)
    public ResponseEntity<String> createByMeaning(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/json/charges")
    @Idempotent(scope = USER, fingerprint = "json")
    public ResponseEntity<String> chargeByMeaning(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/selected")
    @Idempotent(scope = USER,
        fingerprint = "#order.item == 'raw' ? null : #order.item == 'object' ? #order : {#order.item, 5}",
        transaction = true)
    public ResponseEntity<String> createByItem(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/numbered")
    @Idempotent(scope = USER, key = "#order.note", transaction = true)
    public ResponseEntity<String> createByNumber(@RequestBody Order order, Claim claim) {
        return create(order, claim);
    }

    @PostMapping("/optional")
    @Idempotent(scope = USER, optional = true)
    public void addWithoutClaim(@RequestBody Order order) {
        orders.add(order.item());
    }

    @PostMapping("/events")
    @Idempotent(scope = USER, transaction = true)
    public boolean receive(Claim claim) {
        guard.hold(claim);
        return guard.once("events", "1");
    }

    @PostMapping("/cookies")
    @Idempotent(scope = USER, store = "Set-Cookie")
    public ResponseEntity<Void> setCookies() {
        return ResponseEntity.ok().header("Set-Cookie", "a=1; Expires=Wed, 21 Oct 2037 07:28:00 GMT", "b=2; Path=/; Expires=Thu, 22 Oct 2037 07:28:00 GMT")
            .header("Content-Disposition", "attachment; filename=\"a,b.txt\"").build();
    }
}
