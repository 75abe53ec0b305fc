package shop;

import java.io.Serializable;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;

/** Each method answers with the name of its server. */
public interface Orders {
  String get();

  String create(Order order);

  /** In a Dubbo call, a proxy must decode the arguments to find the attachments. */
  class Order implements Serializable {
    public BigDecimal price = new BigDecimal("9.50");
    public Date placed = new Date();
    public List<String> items = new ArrayList<>(List.of("tea", "\u8336"));
  }
}
