using System.Text.RegularExpressions;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>A control plane with four nodes, and commands that the tests of the manifest and of the chart share.</summary>
internal static partial class KubeCluster
{
    /// <summary>A command that prints the password of root.</summary>
    public const string ReadPassword = "kubectl get secret kvactors-root -o jsonpath={.data.password} | base64 -d";

    [GeneratedRegex("kubectl delete pvc data-[^`]+")]
    private static partial Regex VolumeCommand { get; }

    /// <summary>Runs a test. It gets a function that runs the manual's commands in <paramref name="folder"/>, which receives the manifests.</summary>
    public static async Task RunAsync(string folder, Func<KubeNodes, Func<string, Task<string>>, Task> test)
    {
        Prerequisites.Require("pods");
        await using var store = KvServer.Prepare("store");
        store.UseFlags($"--initial-cluster=store={store.PeerUrl}");                      // etcd requires this, and may be the program under test
        await store.LaunchAsync();
        await using var kube = await KubeApiServer.StartAsync($"--etcd-servers={store.Url}");
        kube.StartControllers();
        var dotnet = Path.GetFullPath(Path.Combine(typeof(object).Assembly.Location, "../../../.."));
        var program = KvServer.Assembly();
        await using var nodes = await KubeNodes.StartAsync(
            kube, 4, new Dictionary<string, string[]> { ["kvactors"] = [KvServer.Host == "dotnet" ? Path.Combine(dotnet, "dotnet") : KvServer.Host, program] },
            dotnet, Path.GetDirectoryName(program)!);
        foreach (var file in Directory.EnumerateFiles(Path.Combine(KvServer.Repository(), "build", "kubernetes")))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        }

        try
        {
            await test(nodes, commands => Manual.RunAsync(commands, folder, nodes.Tools));
        }
        catch (Exception failure) when (failure is InvalidOperationException or TimeoutException)
        {
            Assert.Fail($"{failure.Message}\n--- pods\n{string.Join('\n', nodes.Log.Split('\n').TakeLast(60))}");
        }
    }

    /// <summary>Returns the beginning of a command that runs etcdctl as root in a member's pod.</summary>
    public static string AsRoot(int ordinal) => $"kubectl exec kvactors-{ordinal} -- etcdctl --user \"root:$({ReadPassword})\"";

    /// <summary>Returns a further command line that waits until the given number of members have started and are voters.</summary>
    public static string Until(int voters) =>
        $"\nuntil [ \"$({AsRoot(0)} member list | grep -c 'started.*false$')/$({AsRoot(0)} member list | wc -l)\" = {voters}/{voters} ]; do sleep 0.2; done";

    /// <summary>Returns commands that delete the volume of kvactors-1 as the manual says, and wait until its former member is removed.</summary>
    public static string ReplaceVolume()
    {
        var page = File.ReadAllText(Path.Combine(KvServer.Repository(), "docs", "operating", "kubernetes.md"));
        return $"""
            former=$({AsRoot(0)} member list | grep kvactors-1 | cut -d, -f1)
            {VolumeCommand.Match(page).Value}
            until members=$({AsRoot(0)} member list) && [[ $members != *"$former,"* ]]; do sleep 0.2; done
            """;
    }
}
