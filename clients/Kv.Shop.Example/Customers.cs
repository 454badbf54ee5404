using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;

namespace Kv.Shop.Example;

/// <summary>The shop's statistics. An item is lost if it was acknowledged but is no longer in its cart, and doubled if it is there twice.</summary>
internal sealed record Numbers(int Carts, long Items, long PerSecond, long Lost, long Doubled);

/// <summary>
/// Customers who put numbered items into their carts one at a time, and check each time that all items are there. A customer who gets no reply tries another
/// member.
/// </summary>
internal sealed class Customers : IDisposable
{
    private const int Count = 60;

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _closing = new();
    private readonly ConcurrentDictionary<string, Content> _carts = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<long> _answers = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(3) };
    private readonly MemberProcesses _members;
    private readonly Task _shopping;
    private long _lost;
    private long _doubled;

    /// <summary>Opens the shop.</summary>
    public Customers(MemberProcesses members)
    {
        _members = members;
        _shopping = Task.WhenAll(Enumerable.Range(1, Count).Select(ShopAsync));
    }

    /// <summary>The current statistics.</summary>
    public Numbers Numbers
    {
        get
        {
            while (_answers.TryPeek(out var oldest) && Stopwatch.GetElapsedTime(oldest) > TimeSpan.FromSeconds(1))
            {
                _answers.TryDequeue(out _);
            }

            return new(
                _carts.Count, _carts.Values.Sum(static cart => (long)cart.Items.Length), _answers.Count,
                Interlocked.Read(ref _lost), Interlocked.Read(ref _doubled));
        }
    }

    /// <summary>Some carts, as of their last reply.</summary>
    public IEnumerable<Content> Carts(int count) => _carts.Values.OrderBy(static cart => cart.Cart, StringComparer.Ordinal).Take(count);

    /// <summary>Number of carts whose last answer came from a process.</summary>
    public int CartsOn(int process) => _carts.Values.Count(cart => cart.Process == process);

    /// <inheritdoc/>
    public void Dispose()
    {
        _closing.Cancel();
        ((IAsyncResult)_shopping).AsyncWaitHandle.WaitOne();
        _http.Dispose();
        _closing.Dispose();
    }

    private async Task ShopAsync(int customer)
    {
        for (var (bought, member) = (0, customer); !_closing.IsCancellationRequested;
            await Task.Delay(_pause, _closing.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing))
        {
            try
            {
                using var answer = await _http.PostAsync(
                    $"{_members.UrlOf((member % MemberProcesses.Count) + 1)}/carts/customer-{customer}/item-{bought + 1}", content: null, _closing.Token);
                answer.EnsureSuccessStatusCode();
                var cart = (await answer.Content.ReadFromJsonAsync<Content>(_closing.Token))!;
                bought++;
                _answers.Enqueue(Stopwatch.GetTimestamp());
                _carts[cart.Cart] = cart;
                var different = cart.Items.Distinct().Count();
                Interlocked.Add(ref _lost, Math.Max(0, bought - different));
                Interlocked.Add(ref _doubled, cart.Items.Length - different);
            }
            catch (Exception unanswered) when (unanswered is HttpRequestException or SocketException or OperationCanceledException)
            {
                member++;                                      // the item may be in the cart already: asking again does not add it twice
            }
        }
    }
}
