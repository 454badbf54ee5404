namespace Kv.Testing.Processes;

/// <summary>Provides released builds of the server. Every later build must read their data and work in a cluster with them.</summary>
/// <remarks>
/// Each release is built once from the repository's history, into <c>~/.cache/kvactors</c>.
/// <c>KV_RELEASED_GATEWAY</c> names the Kv.Gateway.dll of an existing build to use instead.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReleasedBuild
{
    /// <summary>The commit of the first release.</summary>
    public const string First = "ddbda3be2724770782b931db5d8c25825b437be8";

    /// <summary>The commit of the latest release, 0.5.0.</summary>
    public const string Latest = "51836c7d794f71c03016c050a6a5ef4d1ded3289";

    /// <summary>Release 0.4.0, the last one without replicas and leader priorities.</summary>
    internal const string LastWithoutReplicas = "bf2c3d163ad9815210b2a621134d3f3afc6cf074";

    /// <summary>Release 0.4.0, the last one without checksums between members.</summary>
    internal const string LastWithoutChecksums = LastWithoutReplicas;

    /// <summary>The commit of release 0.3.0, the last without <c>kvactors status</c>.</summary>
    internal const string LastWithoutStatus = "660c98147f10b1e51ae33682a73a31db58b102ff";

    /// <summary>The commit of release 0.2.0, the last without tenants.</summary>
    internal const string LastWithoutTenants = "94b935b1b1da96b466cae11f139ff8455280e43b";

    /// <summary>The commit of release 0.1.0, the last that writes data format 1.</summary>
    internal const string LastOfFormat1 = "2abedf178c6ab20f431e2acac789263b93619986";

    private const string Variable = "KV_RELEASED_GATEWAY";

    /// <summary>Returns the path of a release's Kv.Gateway.dll; takes about a minute if it was not built yet.</summary>
    /// <exception cref="InvalidOperationException">The history does not go back that far, or the build failed.</exception>
    public static async Task<string> AssemblyAsync(string commit = First)
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } given)
        {
            return File.Exists(given) ? Path.GetFullPath(given) : throw new InvalidOperationException($"{Variable} names {given}, which does not exist");
        }

        return await BuildAsync(commit);
    }

    /// <summary>Builds a project of a release, or of this checkout against a release that lacks it, and returns the path of its assembly.</summary>
    /// <param name="commit">The release.</param>
    /// <param name="project">The project's folder in the repository.</param>
    /// <exception cref="InvalidOperationException">The history does not go back that far, or the build failed.</exception>
    public static Task<string> ProjectAsync(string commit, string project) => BuildAsync(commit, project);

    private static async Task<string> BuildAsync(string commit, params string[] arguments)
    {
        var repository = KvServer.Repository();
        Prerequisites.Require("history");
        if ((await Command.RunAsync("git", ["-C", repository, "cat-file", "-e", $"{commit}^{{commit}}"])) is { ExitCode: not 0 } missing)
        {
            throw new InvalidOperationException(
                $"the released commit {commit[..8]} is not in this clone, whose history is incomplete (git fetch --unshallow brings the rest); "
                    + $"{Variable} can name a build of it instead. git says: {missing.Error.Trim()}");
        }

        var script = Path.Combine(repository, ".ci", "build-release");
        var build = await Command.RunAsync("bash", [script, commit, .. arguments], limit: TimeSpan.FromMinutes(15));
        return build.Succeeded().TrimEnd('\n');
    }
}
