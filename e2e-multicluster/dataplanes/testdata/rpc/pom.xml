<!-- The libraries of Peers.java. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.pentad</groupId>
  <artifactId>peers</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.dubbo</groupId>
      <artifactId>dubbo</artifactId>
      <version>3.3.4</version>
      <exclusions>
        <exclusion><groupId>org.springframework</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency> <!-- without its other protocols -->
      <groupId>com.alipay.sofa</groupId>
      <artifactId>sofa-rpc-all</artifactId>
      <version>5.13.2</version>
      <exclusions>
        <exclusion><groupId>io.grpc</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>io.swagger</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>org.jboss.resteasy</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency> <!-- the only part of gRPC that SOFARPC needs for Bolt -->
      <groupId>io.grpc</groupId>
      <artifactId>grpc-context</artifactId>
      <version>1.53.0</version>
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
