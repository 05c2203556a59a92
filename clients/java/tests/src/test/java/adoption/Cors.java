package adoption;

import org.springframework.context.annotation.ImportSelector;
import org.springframework.core.type.AnnotationMetadata;

/** Adds the manual's CORS recipe to an application. */
final class Cors implements ImportSelector {
    static {
        Manual.compile("CorsRecipe", """
            package recipes;
            import org.springframework.web.servlet.config.annotation.*;
            class CorsRecipe implements WebMvcConfigurer {
                public void addCorsMappings(CorsRegistry registry) { %s }
            }""".formatted(Manual.readBlock("docs/spring.md", "registry.addMapping")));
    }

    @Override
    public String[] selectImports(AnnotationMetadata importer) {
        return new String[] {"recipes.CorsRecipe"};
    }
}
