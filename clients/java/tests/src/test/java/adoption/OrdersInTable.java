package adoption;

import org.springframework.jdbc.core.JdbcTemplate;

record OrdersInTable(JdbcTemplate jdbc) implements Orders {
    @Override
    public void add(String item) {
        jdbc.update("INSERT INTO orders (item) VALUES (?)", item);
    }
}
