namespace Kv.Gateway.Config;

/// <summary>The action that command line, environment and files ask for.</summary>
public abstract record ConfigResult
{
    private ConfigResult() { }

    /// <summary>Run with these options.</summary>
    /// <param name="Options">The validated options.</param>
    /// <param name="Warnings">Logged as soon as the log is open.</param>
    public sealed record Run(KvServerOptions Options, IReadOnlyList<ConfigWarning> Warnings) : ConfigResult;

    /// <summary>Start these members as processes and supervise them.</summary>
    public sealed record TryCluster(LocalClusterPlan Plan) : ConfigResult;

    /// <summary>Save the contents of the data directory as a snapshot, and exit.</summary>
    /// <param name="Options">The options that name the directory.</param>
    /// <param name="File">The snapshot to write.</param>
    public sealed record SaveSnapshot(KvServerOptions Options, string File) : ConfigResult;

    /// <summary>Print the text on standard output and exit with 0: <c>--version</c>, <c>--help</c>.</summary>
    public sealed record Print(string Text) : ConfigResult
    {
        /// <summary>Whether the text is the server's help, before which the program lists its commands.</summary>
        internal bool IsHelp { get; init; }
    }

    /// <summary>Print the text on standard error and exit.</summary>
    /// <param name="ExitCode">As in etcd: 2 for errors of Go's flag package (unknown flag, unparsable value), otherwise 1.</param>
    /// <param name="Text">The error message; may have several lines.</param>
    public sealed record Refused(int ExitCode, string Text) : ConfigResult
    {
        /// <summary>The bare error, for a log line; null for errors that Go's flag package would report.</summary>
        public string? Mistake { get; private init; }

        /// <summary>Creates the result for flags that parse but are contradictory or out of range.</summary>
        public static Refused Flags(string mistake) => new(1, $"error verifying flags, {mistake}. See 'kvactors --help'.") { Mistake = mistake };
    }
}

/// <summary>A problem in the configuration that does not prevent the start.</summary>
/// <param name="Message">Constant text, as etcd logs it where etcd has it.</param>
/// <param name="Field">Name of the log field.</param>
/// <param name="Value">Value of the field.</param>
public sealed record ConfigWarning(string Message, string Field, string Value);
