package shop;

/** A checked exception. By default, Spring commits the transaction after a checked exception. */
class DeclinedException extends Exception {
}
