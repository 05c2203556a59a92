package adoption;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import org.springframework.boot.test.autoconfigure.web.servlet.WebMvcTest;
import org.springframework.context.annotation.Import;

/** An alias for WebMvcTest, which Spring Boot 4 has moved to another package. */
@Retention(RetentionPolicy.RUNTIME)
@WebMvcTest
@Import({OrdersController.class, OrdersInMemory.class})
@interface OrdersSlice {
}
