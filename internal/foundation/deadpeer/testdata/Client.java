import java.sql.DriverManager;
import java.util.Scanner;

/** Connects to a JDBC URL, and runs each line of its input. It prints a line for each success, and exits at an error. */
public class Client {
    public static void main(String[] args) throws Exception {
        var statement = DriverManager.getConnection(args[0]).createStatement();
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            statement.execute(input.nextLine());
            System.out.println("done");
        }
    }
}
