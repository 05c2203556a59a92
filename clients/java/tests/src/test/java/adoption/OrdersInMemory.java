package adoption;

import java.util.ArrayList;
import java.util.List;

class OrdersInMemory implements Orders {
    final List<String> items = new ArrayList<>();

    @Override
    public void add(String item) {
        items.add(item);
    }
}
