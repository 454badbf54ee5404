using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;
using Kv.Client.Akka;

namespace Kv.Hosting;

/// <summary>Options of the journal and its queries in an actor system that has a member (<c>WithKvNode</c>).</summary>
/// <remarks>The store needs no tables, so <c>AutoInitialize</c> is not needed.</remarks>
/// <example><code>
/// using Akka.Persistence.Hosting;
///
/// var options = new KvNodeJournalOptions { Application = "shop", Patience = TimeSpan.FromMinutes(1) };
/// builder.Services.AddAkka("kv", akka => akka.WithKvNode().WithJournal(options, plugin => plugin.WithHealthCheck()));
/// Console.WriteLine($"The queries are at {options.QueryPluginId}");
/// </code></example>
/// <param name="isDefaultPlugin">Whether actors that name no journal use it.</param>
/// <param name="identifier">See <see cref="Identifier"/>.</param>
public sealed class KvNodeJournalOptions(bool isDefaultPlugin = true, string identifier = "kv") : JournalOptions(isDefaultPlugin)
{
    /// <summary>The last part of the plug-in's path. Change it to use several journals in one actor system.</summary>
    public override string Identifier { get; set; } = identifier;

    /// <summary>Separates applications that use the same persistence ids; null for the unnamed application. The snapshot store follows it.</summary>
    public string? Application { get; set; }

    /// <summary>The time for which a call is retried while the cluster does not answer; null for 30 s.</summary>
    public TimeSpan? Patience { get; set; }

    /// <summary>The path of this journal's queries, for <c>ReadJournalFor</c>.</summary>
    public string QueryPluginId => PluginHocon.QueryPath(Identifier);

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => PluginHocon.Defaults;

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb)
    {
        ArgumentNullException.ThrowIfNull(sb);
        var settings = PluginHocon.Common(Application, Patience);
        var shared = PluginHocon.Shared(Application);
        return base.Build(sb.Append(PluginHocon.Class("Kv.Actors.Node.KvJournal, Kv.Actors")).Append(settings).Append(shared))
            .Append(PluginHocon.Queries(Identifier, "Kv.Actors.Node.KvReadJournal, Kv.Actors", settings));
    }
}
