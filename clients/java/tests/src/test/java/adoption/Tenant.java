package adoption;

import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;

/** The tenant of the current request. */
public class Tenant {
    public String current() {
        return find();
    }

    static String find() {
        return RequestContextHolder.getRequestAttributes() instanceof ServletRequestAttributes request ? request.getRequest().getHeader("Tenant") : null;
    }
}
