package io.github.payonce.spring;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpMethod;
import org.springframework.util.MultiValueMap;
import org.springframework.web.multipart.MultipartFile;
import org.springframework.web.multipart.MultipartHttpServletRequest;

/** Makes a buffered request implement MultipartHttpServletRequest, because handlers cast to that type to find their uploads. */
final class BufferedMultipartRequest extends HttpServletRequestWrapper implements MultipartHttpServletRequest {
    private final MultipartHttpServletRequest original;

    BufferedMultipartRequest(HttpServletRequest buffered, MultipartHttpServletRequest original) {
        super(buffered);
        this.original = original;
    }

    @Override
    public HttpMethod getRequestMethod() {
        return original.getRequestMethod();
    }

    @Override
    public HttpHeaders getRequestHeaders() {
        return original.getRequestHeaders();
    }

    @Override
    public HttpHeaders getMultipartHeaders(String name) {
        return original.getMultipartHeaders(name);
    }

    @Override
    public String getMultipartContentType(String name) {
        return original.getMultipartContentType(name);
    }

    @Override
    public Iterator<String> getFileNames() {
        return original.getFileNames();
    }

    @Override
    public MultipartFile getFile(String name) {
        return original.getFile(name);
    }

    @Override
    public List<MultipartFile> getFiles(String name) {
        return original.getFiles(name);
    }

    @Override
    public Map<String, MultipartFile> getFileMap() {
        return original.getFileMap();
    }

    @Override
    public MultiValueMap<String, MultipartFile> getMultiFileMap() {
        return original.getMultiFileMap();
    }
}
