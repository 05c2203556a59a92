package adoption;

interface Orders {
    void add(String item);
}
