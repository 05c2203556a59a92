package shop;

/** A checked exception, after which Spring's own rule is to commit. */
class DeclinedException extends Exception {
}
