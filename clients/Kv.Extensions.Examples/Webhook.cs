using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples;

/// <summary>Posts every change under <c>orders/</c> to the URL <c>webhook.url</c>, as JSON, at least once and in order.</summary>
/// <remarks>An error response fails the extension. It restarts after a delay that doubles up to a minute, and posts that change again.</remarks>
public sealed class Webhook : ReceiveActor
{
    private static readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(10) };

    /// <summary>Resumes after the last change that was acknowledged.</summary>
    public Webhook(KvContext kv)
    {
        var url = Context.System.Settings.Config.GetString("webhook.url") ?? throw new InvalidOperationException("webhook.url is not set");
        kv.Consume("webhook", KeyRange.Prefix("orders/"), async (change, context) =>
        {
            var value = change.Kind == KvConsumerChangeKind.Delete ? null : change.Value.ToString();
            using var answer = await _http.PostAsJsonAsync(url, new Order(change.Key.ToString(), value, change.Revision), context.CancellationToken);
            answer.EnsureSuccessStatusCode();
        });
    }

    /// <summary>The body of a request.</summary>
    /// <param name="Key">The key that changed.</param>
    /// <param name="Value">Its value; null when it was deleted.</param>
    /// <param name="Revision">The revision of the change. Together with the key, it lets the receiver detect duplicates.</param>
    public sealed record Order(string Key, string? Value, long Revision);
}
