using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Runs the shopping cart example as its README describes, pauses one of its processes for a few seconds, and kills another.</summary>
[Heavy]
[SystemTier(Suite.Dotnet)]
public sealed partial class ShopExampleTests
{
    [GeneratedRegex(@"<tr><td>2<td>(?<process>\d+|ended)<td>(?<carts>\d+)<td>")]
    private static partial Regex SecondMember { get; }

    [Fact]
    public async Task Carts_of_a_paused_or_killed_member_move_to_the_others_with_their_items()
    {
        var port = FreePorts.Next(inARow: 24);
        var (log, page) = (new List<string>(), $"http://127.0.0.1:{port}");
        using var shop = BackgroundProcess.Start("dotnet", [Program, $"{port}"], line =>
        {
            lock (log)
            {
                log.Add(line);
            }
        });
        using var http = new HttpClient();
        try
        {
            await UntilAsync(ReadAsync, static numbers => numbers is { Carts: 60, Items: > 600 });
            foreach (var member in (int[])[1, 2, 3])           // one of them runs the cart, and the others ask it
            {
                await UntilAsync(() => AnswersAsync(member), static answers => answers);
            }

            // A paused process loses its carts to the others. It then exits, and rejoins when the example restarts it.
            var (held, _) = await UntilAsync(SecondAsync, static member => member.Carts > 0);
            Signals.Send(held, Signals.Stop);
            await UntilAsync(SecondAsync, static member => member.Carts == 0);
            Signals.Send(held, Signals.Continue);
            await UntilAsync(SecondAsync, member => member.Process > 0 && member.Process != held);
            await UntilAsync(() => AnswersAsync(2), static answers => answers);
            lock (log)
            {
                Assert.Contains(
                    log, static line =>
                        line.Contains("this node's actors in the Akka cluster are stopped: its process was paused for", StringComparison.Ordinal));
            }

            var before = await ReadAsync();
            using var killed = await http.PostAsync($"{page}/kill/1", content: null);

            // Every customer has bought more, so every cart has answered.
            var later = await UntilAsync(ReadAsync, numbers => numbers.Items > before.Items + 3000);
            Assert.Equal((60, 0, 0), (later.Carts, later.Lost, later.Doubled));
            Assert.Contains("<tr><td>1<td>ended<td>0<td>", await http.GetStringAsync(page), StringComparison.Ordinal);
        }
        catch (Exception failed) when (failed is not OperationCanceledException)
        {
            throw new InvalidOperationException(string.Join('\n', log), failed);
        }
        finally
        {
            shop.Signal(Signals.Terminate);
            await shop.Ended.WaitAsync(PatientTestKit.Patience);
        }

        async Task<Numbers> ReadAsync() => (await http.GetFromJsonAsync<Numbers>($"{page}/numbers"))!;

        async Task<bool> AnswersAsync(int member)
        {
            using var answer = await http.GetAsync($"http://127.0.0.1:{port + member}/carts/customer-1");
            return answer.IsSuccessStatusCode;
        }

        async Task<(int Process, int Carts)> SecondAsync()
        {
            var row = SecondMember.Match(await http.GetStringAsync(page));
            return (
                int.TryParse(row.Groups["process"].ValueSpan, CultureInfo.InvariantCulture, out var process) ? process : 0,
                int.Parse(row.Groups["carts"].ValueSpan, CultureInfo.InvariantCulture));
        }

        async Task<T> UntilAsync<T>(Func<Task<T>> read, Predicate<T> isSo)
        {
            T found = default!;
            await Eventually.AnswersAsync(async () =>
            {
                shop.ThrowIfExited("the shop", static () => "");
                found = await read();
                return isSo(found);
            });
            return found;
        }
    }

    /// <summary>Path of the example's build in the same configuration.</summary>
    private static string Program
    {
        get
        {
            var (framework, configuration) =
                (new DirectoryInfo(AppContext.BaseDirectory.TrimEnd('/')), Directory.GetParent(AppContext.BaseDirectory.TrimEnd('/'))!);
            return Path.GetFullPath(
                Path.Combine(
                    AppContext.BaseDirectory, "../../../../..", "clients/Kv.Shop.Example/bin", configuration.Name, framework.Name, "Kv.Shop.Example.dll"));
        }
    }

    private sealed record Numbers(int Carts, long Items, long PerSecond, long Lost, long Doubled);
}
