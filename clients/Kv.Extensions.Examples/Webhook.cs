using System.Globalization;
using System.Net.Http.Json;
using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples;

/// <summary>Posts every change under <c>orders/</c> to the URL <c>webhook.url</c>, as JSON, at least once and in order.</summary>
/// <remarks>
/// The position is a key that is written after the response. Any earlier failure, including an error response, fails the extension. It then restarts on the
/// current leader after a delay that doubles up to a minute, and resumes from the position.
/// </remarks>
[RunsOnLeader]
public sealed class Webhook : ReceiveActor
{
    private const string Position = "webhook/position";

    private static readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(10) };

    /// <summary>Resumes after the last change that was acknowledged.</summary>
    public Webhook(KvContext kv)
    {
        var url = Context.System.Settings.Config.GetString("webhook.url") ?? throw new InvalidOperationException("webhook.url is not set");
        ReceiveAsync<KvChanges>(async changes =>
        {
            foreach (var change in changes.Items)
            {
                await PostAsync(new Order(change.Key.ToString(), change.IsDelete ? null : change.Value.ToString(), changes.Revision));
            }

            await kv.CommitAsync(new KvTxn().Put(Position, Text(changes.Revision)));
        });
        ReceiveAsync<KvCompacted>(async gap =>
        {
            // Of the compacted changes, only the newest one of each key is still available.
            foreach (var entry in gap.State.Range(KeyRange.Prefix("orders/")).Where(entry => entry.ModRevision >= gap.From))
            {
                await PostAsync(new Order(entry.Key.ToString(), entry.Value.ToString(), entry.ModRevision));
            }

            await kv.CommitAsync(new KvTxn().Put(Position, Text(gap.State.Revision)));
        });
        kv.Subscribe(
            Self, KeyRange.Prefix("orders/"),
            from: kv.State.Get(Position) is { } position ? long.Parse(position.Value.ToString(), CultureInfo.InvariantCulture) + 1 : 1);

        async Task PostAsync(Order order)
        {
            using var answer = await _http.PostAsJsonAsync(url, order);
            answer.EnsureSuccessStatusCode();
        }
    }

    private static string Text(long revision) => revision.ToString(CultureInfo.InvariantCulture);

    /// <summary>The body of a request.</summary>
    /// <param name="Key">The key that changed.</param>
    /// <param name="Value">Its value; null when it was deleted.</param>
    /// <param name="Revision">The revision of the change. Together with the key, it lets the receiver detect duplicates.</param>
    public sealed record Order(string Key, string? Value, long Revision);
}
