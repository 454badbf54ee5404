namespace Kv.Testing;

/// <summary>The suites of the system tier. <c>.ci/run</c> runs the core suite, and <c>.ci/run full</c> runs all.</summary>
internal enum Suite
{
    /// <summary>The guarantees about data and access, and a real client of each protocol.</summary>
    Core,

    /// <summary>The server's process, commands, logs and limits, as an operator sees them.</summary>
    Operations,

    /// <summary>.NET applications and extensions.</summary>
    Dotnet,

    /// <summary>The web UI in a browser.</summary>
    Browser,

    /// <summary>Packages, templates and installation.</summary>
    Packages,

    /// <summary>Kubernetes as a client and as a host.</summary>
    Kubernetes,

    /// <summary>Other programs: those that use the server, and those that it is compared with.</summary>
    Programs,

    /// <summary>Builds of the releases before the latest.</summary>
    Releases,

    /// <summary>Upper limits on wall-clock time. These classes mostly wait, and need a free processor when they continue.</summary>
    Timing,
}
