using System.Net;
using Kv.Load.Servers;

namespace Kv.Load.Beside;

/// <summary>Twenty users of the web UI's overview, who poll as often as their browsers would.</summary>
internal sealed class Visitors : SideWork
{
    private const int Count = 20;
    private static readonly (string Question, TimeSpan Every)[] _polls =
        [("overview", TimeSpan.FromSeconds(5)), ("figures", TimeSpan.FromSeconds(10)), ("usage", TimeSpan.FromSeconds(15))];

    private CancellationTokenSource? _leaving;
    private Task _visiting = Task.CompletedTask;

    /// <inheritdoc/>
    public override Task BeginAsync(Target server)
    {
        var leaving = (_leaving = new CancellationTokenSource()).Token;
        _visiting = Task.WhenAll(Enumerable.Range(0, Count).Select(visitor => VisitAsync(server.Client, visitor / (double)Count, leaving)));
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override async Task EndAsync()
    {
        using var leaving = _leaving;
        await (leaving?.CancelAsync() ?? Task.CompletedTask);
        _leaving = null;
        await _visiting;
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        _leaving?.Dispose();
        base.Dispose();
    }

    /// <param name="server">The member.</param>
    /// <param name="phase">The fraction of each interval after which this user sends the first request.</param>
    /// <param name="leaving">Ends the visit.</param>
    private static async Task VisitAsync(IPEndPoint server, double phase, CancellationToken leaving)
    {
        using var browser = new HttpClient { DefaultRequestHeaders = { { "kv-page", "1" }, { "Accept-Encoding", "gzip" } } };
        await Task.WhenAll(_polls.Select(async poll =>
        {
            for (var pause = poll.Every * phase; ; pause = poll.Every)
            {
                await Task.Delay(pause, leaving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (leaving.IsCancellationRequested)
                {
                    return;
                }

                await browser.GetByteArrayAsync(new Uri($"http://{server}/ui/api/{poll.Question}"), CancellationToken.None);
            }
        }));
    }
}
