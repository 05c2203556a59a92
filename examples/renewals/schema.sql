-- The shop's own tables, for SQLite. The shop adds one row to renewals for each subscription and billing period.
CREATE TABLE renewals (
    order_id       text PRIMARY KEY,            -- such as sub42-2027-01
    amount         integer NOT NULL,            -- it has no effect once the job has created the order
    currency       text NOT NULL,
    customer       text NOT NULL,
    payment_method text NOT NULL,               -- the saved_payment_method of an earlier charge
    due_at         integer NOT NULL,            -- seconds since 1970
    expires_at     integer NOT NULL,            -- the end of the grace period, in seconds since 1970
    status         text NOT NULL DEFAULT 'due', -- due, paid, needs_buyer or expired
    attempt        integer NOT NULL DEFAULT 1,
    charge_id      text,                        -- a charge that waits for the bank
    CHECK (typeof(due_at) = 'integer' AND typeof(expires_at) = 'integer') -- SQLite would accept a date as text.
);

-- The job stores each attempt's request before it sends it, because a retry must be the same.
CREATE TABLE attempts (
    order_id text NOT NULL REFERENCES renewals,
    attempt  integer NOT NULL,
    request  text NOT NULL,
    PRIMARY KEY (order_id, attempt)
);

-- The job adds one row for each decline. Send the buyer's email from this table.
CREATE TABLE declines (
    order_id text NOT NULL REFERENCES renewals,
    attempt  integer NOT NULL,
    reason   text
);
