using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;

namespace Kv.Client.Akka;

/// <summary>Options of the journal and its queries in a program that is a client of the cluster.</summary>
/// <remarks>The store needs no tables, so <c>AutoInitialize</c> is not needed.</remarks>
/// <example><code>
/// var options = new KvJournalOptions(isDefaultPlugin: false, identifier: "orders")
/// {
///     Endpoints = ["http://localhost:2379"], User = "shop", Password = text,
///     Application = "shop", Patience = TimeSpan.FromMinutes(1), MaxTxnOps = 64, MaxBatchBytes = 256 * 1024,
/// };
/// Console.WriteLine($"Actors name {options.PluginId}, and queries {options.QueryPluginId}");
/// builder.Services.AddAkka("shop", akka => akka.WithKvPersistence(options, snapshotOptions: null));
/// </code></example>
/// <param name="isDefaultPlugin">Whether actors that name no journal use it.</param>
/// <param name="identifier">See <see cref="Identifier"/>.</param>
public sealed class KvJournalOptions(bool isDefaultPlugin = true, string identifier = "kv") : JournalOptions(isDefaultPlugin)
{
    /// <summary>The last part of the plug-in's path. Change it to use several journals in one actor system.</summary>
    public override string Identifier { get; set; } = identifier;

    /// <summary>Separates applications that use the same persistence ids; null for the unnamed application. The snapshot store follows it.</summary>
    public string? Application { get; set; }

    /// <summary>The time for which a call is retried while the cluster does not answer; null for 30 s.</summary>
    public TimeSpan? Patience { get; set; }

    /// <summary>Client URLs of members. Without any, it uses the client of <c>AddKvClient()</c>, or else <c>http://localhost:2379</c>.</summary>
    public IList<string> Endpoints { get; set; } = [];

    /// <summary>Name of the user, if the cluster has authentication on.</summary>
    public string? User { get; set; }

    /// <summary>The user's password.</summary>
    public string? Password { get; set; }

    /// <summary>The maximum number of operations in a transaction, at least 16; null for 128. Lower it if the server's limit is lower.</summary>
    public int? MaxTxnOps { get; set; }

    /// <summary>The size at which no further write joins a transaction, at least 1,024; null for 512 KiB.</summary>
    public int? MaxBatchBytes { get; set; }

    /// <summary>The path of this journal's queries, for <c>ReadJournalFor</c>.</summary>
    public string QueryPluginId => PluginHocon.QueryPath(Identifier);

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => PluginHocon.Defaults;

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb)
    {
        ArgumentNullException.ThrowIfNull(sb);
        var settings = PluginHocon.Common(Application, Patience) + PluginHocon.Connection(Endpoints, User, Password, MaxTxnOps, MaxBatchBytes);
        var shared = PluginHocon.Shared(Application);
        return base.Build(sb.Append(PluginHocon.Class(typeof(KvJournal).AssemblyQualifiedName!)).Append(settings).Append(shared))
            .Append(PluginHocon.Queries(Identifier, typeof(KvReadJournal).AssemblyQualifiedName!, settings));
    }
}
