namespace Kv.Interop.ZooKeeper;

/// <summary>Command lines for programs that use Debian's Java libraries.</summary>
internal static class Java
{
    /// <summary>Returns the options for a short-lived program that starts fast and has the given jars on its class path.</summary>
    public static string[] Options(params string[] jars) =>
    [
        "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Dfile.encoding=UTF-8", "-Dzookeeper.jmx.log4j.disable=true",
        "-cp", string.Join(':', jars.Select(static jar => $"/usr/share/java/{jar}.jar")),
    ];
}
