using System.Text;
using Akka.Configuration;
using Akka.Hosting;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Builds the HOCON of the persistence plug-ins' options, for this package and for Kv.Hosting.</summary>
internal static class PluginHocon
{
    private static readonly TimeSpan _shortestCallTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The defaults of a journal or a snapshot store.</summary>
    /// <remarks>
    /// The replay filter is not needed because the store refuses old writers. An open circuit breaker would keep failing calls after the store has returned.
    /// </remarks>
    public static Config Defaults => ConfigurationFactory.ParseString("""
        plugin-dispatcher = "akka.actor.default-dispatcher"
        replay-filter.mode = off
        circuit-breaker { max-failures = 1000000, call-timeout = 60s }
        """);

    /// <summary>The setting that names a plug-in's class. It is not a default, because a member and a client use the same paths.</summary>
    public static string Class(string name) => Setting("class", name);

    /// <summary>The settings that all plug-ins have.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The patience is not between 1 ms and a day.</exception>
    public static string Common(string? application, TimeSpan? patience)
    {
        var text = new StringBuilder(Setting("application", application));
        if (patience is { } span)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(span, TimeSpan.FromMilliseconds(1), "Patience");
            ArgumentOutOfRangeException.ThrowIfGreaterThan(span, TimeSpan.FromDays(1), "Patience");
            var timeout = 2 * span > _shortestCallTimeout ? 2 * span : _shortestCallTimeout;
            text.Append(FormattableString.Invariant(
                $"patience = {(long)span.TotalMilliseconds}ms\ncircuit-breaker.call-timeout = {(long)timeout.TotalMilliseconds}ms\n"));
        }

        return text.ToString();
    }

    /// <summary>The setting that makes the snapshot store follow a journal's application, if the journal names one.</summary>
    public static string Shared(string? application) => application is { Length: > 0 } ? "share-application = on\n" : "";

    /// <summary>Makes the start fail if a journal and its snapshot store name different applications.</summary>
    public static void CheckAtStart(AkkaConfigurationBuilder builder) =>
        builder.StartActors(new ActorStarter(static (system, _) =>
        {
            var root = system.Settings.Config;
            var sections = (root.GetConfig(PluginApplication.SnapshotStores) ?? Config.Empty).AsEnumerable().Where(static one => one.Value.IsObject());
            PluginApplication.Check(key => root.GetString(key, null), sections.Select(static one => one.Key));
            return Task.CompletedTask;
        }));

    /// <summary>The settings of a client's connection.</summary>
    /// <exception cref="ArgumentException">A limit is too low, or there is a password without a user.</exception>
    public static string Connection(IEnumerable<string> endpoints, string? user, string? password, int? maxTxnOps, int? maxBatchBytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxTxnOps ?? int.MaxValue, 16, "MaxTxnOps");
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBatchBytes ?? int.MaxValue, 1024, "MaxBatchBytes");
        if (password is not null && user is null)
        {
            throw new ArgumentException("Password is set, but User is not.");
        }

        var urls = string.Join(", ", endpoints.Select(Quote));
        return (urls.Length > 0 ? $"endpoints = [{urls}]\n" : "") + Setting("user", user) + Setting("password", password)
            + (maxTxnOps is null ? "" : FormattableString.Invariant($"max-txn-ops = {maxTxnOps}\n"))
            + (maxBatchBytes is null ? "" : FormattableString.Invariant($"max-batch-bytes = {maxBatchBytes}\n"));
    }

    /// <summary>The path of the queries of the journal with an identifier.</summary>
    public static string QueryPath(string identifier) => $"akka.persistence.query.journal.{identifier}";

    /// <summary>The section of a journal's queries.</summary>
    public static string Queries(string identifier, string className, string settings) =>
        $"{QueryPath(identifier)} {{\n{Class(className)}{Setting("write-plugin", $"akka.persistence.journal.{identifier}")}{settings}}}\n";

    private static string Setting(string name, string? value) => value is null ? ""
        : value != value.Trim() ? throw new ArgumentException($"The {name} starts or ends with white space, which Akka's configuration would drop.")
        : $"{name} = {Quote(value)}\n";

    /// <summary>Returns a text as a quoted string.</summary>
    public static string Quote(string text) =>
        $"\"{string.Concat(text.Select(static c => c is '"' or '\\' or < ' ' ? $"\\u{(int)c:X4}" : $"{c}"))}\"";
}
