<!-- The libraries of Caller.java. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.pentad</groupId>
  <artifactId>caller</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-xds</artifactId>
      <version>1.86.0</version>
    </dependency>
    <dependency> <!-- the health service -->
      <groupId>io.grpc</groupId>
      <artifactId>grpc-services</artifactId>
      <version>1.86.0</version>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.8.1</version>
      </plugin>
    </plugins>
  </build>
</project>
