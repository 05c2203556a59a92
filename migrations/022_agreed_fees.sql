-- A line whose fee is too high remembers the agreed one, so that its case can show both.
ALTER TABLE payments.statement_lines ADD COLUMN agreed_fee bigint;
COMMENT ON COLUMN payments.statement_lines.agreed_fee IS
    'The highest fee that was agreed, in the unit of fee. Null unless overcharged, and for lines that version 0.4.0 or earlier imported.';
